"""Real systems that are recorded at a low load and then measured at higher ones, to test forecasts."""
