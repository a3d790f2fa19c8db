# expect: 2: include: …parts/picture.png:1: byte 1 is not UTF-8; must be a text file in UTF-8; save it in that encoding
include: parts/picture.png
