/* Built from frontend/ by `make bundle`. Do not edit. */
var f=`
import sys
sys.path.append("/app")
from sim.core.startup import enable_garbage_collector, prepare_for_imports
prepare_for_imports()
from sim.ui._site.worker import SiteWorker
enable_garbage_collector()
lambda send: SiteWorker(send).receive
`,o=e=>new URL(e,import.meta.url).href,l=(...e)=>postMessage(e);async function d(e,r="application/octet-stream"){let t=await fetch(o(e));if(!t.ok)throw new Error(`${e}: HTTP status ${t.status}`);let n=e.endsWith(".bin")?t.body?.pipeThrough(new DecompressionStream("gzip")):t.body;return new Response(n,{headers:{"Content-Type":r}})}function y({FS:e},r){let t=r.indexOf(10)+1,n=JSON.parse(new TextDecoder().decode(r.subarray(0,t)));for(let s of new Set(n.map(([a])=>a.replace(/[^/]*$/,""))))e.mkdirTree(`/app/${s}`);for(let[s,a]of n)e.writeFile(`/app/${s}`,r.subarray(t,t+=a),{canOwn:!0})}async function m(){let e=d("packages.bin").then(i=>i.arrayBuffer()),[{loadPyodide:r},t,n,s,a]=await Promise.all([import(o("pyodide.js")),import(o("pyodide.asm.js")),d("pyodide-lock.json").then(i=>i.json()),d("interpreter.bin","application/wasm"),d("library.bin")]),c={[o("pyodide.asm.wasm")]:s,[o("python_stdlib.zip")]:a};self.fetch=async i=>c[String(i)]??Response.error();let p=await r({indexURL:o("."),createPyodideModule:t.default,lockFileContents:n,env:{DSIM_STORE:"off"}});return y(p,new Uint8Array(await e)),Object.assign(self,{pyodide:p}),p.runPython(f)(l)}var g=m();addEventListener("message",async({data:e})=>(await g)(...e));addEventListener("unhandledrejection",({reason:e})=>l(-1,String(e).trim().split(`
`).at(-1)??""));
