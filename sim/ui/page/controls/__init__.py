"""The page's sliders, menus and injected faults, and their labels."""
