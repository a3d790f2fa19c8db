"""The harm of a variant, its symptoms and its cause, as data and as text."""
