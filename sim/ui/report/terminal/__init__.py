"""Lay out paragraphs, columns and tables for a terminal."""
