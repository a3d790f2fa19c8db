"""The subfolders of the gallery that lists show as groups, with their headings."""

GALLERY_FOLDERS = {
    "questions": "Questions",
    "incidents": "Real outages",
    "availability": "Availability",
    "correctness": "Correctness and isolation",
    "scale": "Shards and regions",
    "networks": "Networks",
    "protocols": "Protocols",
    "applications": "Applications",
}
