"""Infrastructure for compiled code: the compiler and its cache, addresses, row types, random draws and histograms."""
