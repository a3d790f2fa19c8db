"""The subfolders of the gallery that lists show as groups, with their headings."""

GALLERY_FOLDERS = {
    "questions": "Questions that people ask",
    "incidents": "Outages that really happened",
    "availability": "Availability",
    "correctness": "Correctness and isolation",
    "scale": "Shards and regions",
    "networks": "Networks",
    "protocols": "Protocols",
    "applications": "Applications",
}
