"""What a user's code consists of, besides the file that dsim was given."""
