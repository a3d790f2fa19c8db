"""One description of a system's machines and links, which both the page and Matplotlib draw.

It is built from a model's plain data, which saved results have too, and needs no Matplotlib.
"""
