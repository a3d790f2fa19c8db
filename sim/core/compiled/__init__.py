"""What all compiled code is made of: the compiler and its cache, addresses, rows of tables, draws, histograms."""
