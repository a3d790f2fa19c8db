"""One description of a system's machines and links, which both the page and Matplotlib draw.

It is built from a model's plain data, which saved results have too, and needs no Matplotlib.

- `parts`: The parts of the picture, and the names by which measurements and faults find them.
- `machines`: The machines of one site with their instances, in groups if there are many.
- `links`: The links between the drawn places.
- `zone_layout`: Zones and regions in a row, with a lane below them for each link.
- `graph_layout`: The vertices of a topology, with straight links.
- `build`: The whole picture of a model.
- `faults`: The parts that each fault affects.
- `notes`: What went wrong where in one run: faults, saturated resources, and callers that list dead servers.
- `balancers`: The balancing policies, and each server's share of the calls.
- `readings`: The loads of the parts, as means or for each time window.
"""
