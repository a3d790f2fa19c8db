"""Select the measurements of finished runs: one table of variant × run × subject × period."""
