// Entry point of the web worker that simulates scenarios. It never runs a visitor's code.

import { assetAddress, fetchAsset } from "./assets";
import { serve } from "./runtime";

serve(self, { read: fetchAsset, module: (name) => import(assetAddress(name)) }, false);
