"""What several plots are drawn with: a sheet in inches, lanes, layers and groups of runs."""
