"""The files and tables of result folders, and their migrations from earlier formats."""
