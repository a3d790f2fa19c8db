"""The scenario that a page shows, its edits, and how they are saved."""
