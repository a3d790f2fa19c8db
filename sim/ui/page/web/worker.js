/* Built from frontend/ by `make bundle`. Do not edit. */
var p=e=>new URL(e,import.meta.url).href;async function c(e){let t=await fetch(p(e));if(!t.ok)throw new Error(`${e}: HTTP status ${t.status}`);return t}var g="https://pyodide.invalid/",b=`
import operator, sys
operator.methodcaller = lambda name, /, *args, **kwargs: lambda target: getattr(target, name)(*args, **kwargs)
sys.path.append("/app")
from sim.core.startup import enable_garbage_collector, prepare_for_imports
prepare_for_imports()
from sim.ui.site.worker import SiteWorker
enable_garbage_collector()
lambda send, runs_code: SiteWorker(lambda number, reply: send(number, reply + chr(0xA0)), runs_code=runs_code).receive
`;async function a(e,t,r="application/octet-stream"){let s=await e.read(t),i=t.endsWith(".bin")?s.body?.pipeThrough(new DecompressionStream("gzip")):s.body;return new Response(i,{headers:{"Content-Type":r}})}function h({FS:e},t){let r=t.indexOf(10)+1,s=JSON.parse(new TextDecoder().decode(t.subarray(0,r)));for(let i of new Set(s.map(([n])=>n.replace(/[^/]*$/,""))))e.mkdirTree(`/app/${i}`);for(let[i,n]of s)e.writeFile(`/app/${i}`,t.subarray(r,r+=n),{canOwn:!0})}async function x(e,t){let r=a(e,"packages.bin").then(o=>o.arrayBuffer()),[{loadPyodide:s},i,n,l,m]=await Promise.all([e.module("pyodide.js"),e.module("pyodide.asm.js"),a(e,"pyodide-lock.json").then(o=>o.json()),a(e,"interpreter.bin","application/wasm"),a(e,"library.bin")]),f={"pyodide.asm.wasm":l,"python_stdlib.zip":m};self.fetch=async o=>f[String(o).slice(g.length)]??Response.error();let d=await s({indexURL:g,createPyodideModule:i.default,lockFileContents:n,env:{DSIM_STORE:"off",PYTHONHASHSEED:"0"},...t});return h(d,new Uint8Array(await r)),Object.assign(self,{pyodide:d}),d.runPython(b)}function u(e,t,r){let s=(...[n,l])=>e.postMessage([n,l.trimEnd()]),i=x(t,r?{stdout(){}}:{}).then(n=>n(s,r));e.onmessage=async({data:n})=>(await i)(...n),addEventListener("unhandledrejection",({reason:n})=>s(-1,String(n).trim().split(`
`).at(-1)??""))}u(self,{read:c,module:e=>import(p(e))},!1);
