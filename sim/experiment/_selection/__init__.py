"""Select the measurements of finished runs by subject and period."""
