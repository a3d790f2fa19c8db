"""Entry point for `python -m sim`, which runs the `dsim` command line."""

from sim.ui.cli import main

if __name__ == "__main__":
    main()
