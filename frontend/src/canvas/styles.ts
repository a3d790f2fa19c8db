// The style sheets of the picture, with or without the editing tools.

import "@xyflow/react/dist/base.css";
import "./workspace.css";
import "./board/board.css";
import "./inside/inside.css";
import "./machines/machines.css";
import "./playback/playback.css";
