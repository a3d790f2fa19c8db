/* Built from frontend/ by `make bundle`. Do not edit. */
var y=`
import sys
sys.path.append("/app")
from sim.core.startup import enable_garbage_collector, prepare_for_imports
prepare_for_imports()
from sim.ui._site.worker import SiteWorker
enable_garbage_collector()
lambda send: SiteWorker(send).receive
`,o=e=>new URL(e,import.meta.url).href,l=(...e)=>postMessage(e);async function d(e,n="application/octet-stream"){let t=await fetch(o(e));if(!t.ok)throw new Error(`${e}: HTTP status ${t.status}`);let r=e.endsWith(".bin")?t.body?.pipeThrough(new DecompressionStream("gzip")):t.body;return new Response(r,{headers:{"Content-Type":n}})}function u({FS:e},n){let t=n.indexOf(10)+1,r=JSON.parse(new TextDecoder().decode(n.subarray(0,t)));for(let s of new Set(r.map(([i])=>i.replace(/[^/]*$/,""))))e.mkdirTree(`/app/${s}`);for(let[s,i]of r)e.writeFile(`/app/${s}`,n.subarray(t,t+=i),{canOwn:!0})}async function m(){let e=d("packages.bin").then(a=>a.arrayBuffer()),[{loadPyodide:n},t,r,s,i]=await Promise.all([import(o("pyodide.js")),import(o("pyodide.asm.js")),d("pyodide-lock.json").then(a=>a.json()),d("interpreter.bin","application/wasm"),d("library.bin")]),c={[o("pyodide.asm.wasm")]:s,[o("python_stdlib.zip")]:i};self.fetch=async a=>c[String(a)]??Response.error();let p=await n({indexURL:o("."),createPyodideModule:t.default,lockFileContents:r,env:{DSIM_STORE:"off"}});return u(p,new Uint8Array(await e)),Object.assign(self,{pyodide:p}),p.runPython(y)(l)}var g=m();addEventListener("message",async({data:e})=>(await g)(...e));addEventListener("unhandledrejection",({reason:e})=>l(-1,String(e).trim().split(`
`).at(-1)??""));
