/* Built from frontend/ by `make bundle`. Do not edit. */
var p="https://pyodide.invalid/",b=`
import operator, sys
operator.methodcaller = lambda name, /, *args, **kwargs: lambda target: getattr(target, name)(*args, **kwargs)
sys.path.append("/app")
from sim.core.startup import enable_garbage_collector, prepare_for_imports
prepare_for_imports()
from sim.ui.site.worker import SiteWorker
enable_garbage_collector()
lambda send, runs_code: SiteWorker(lambda number, reply: send(number, reply + chr(0xA0)), runs_code=runs_code).receive
`;async function a(e,r,s="application/octet-stream"){let t=await e.read(r),i=r.endsWith(".bin")?t.body?.pipeThrough(new DecompressionStream("gzip")):t.body;return new Response(i,{headers:{"Content-Type":s}})}function y({FS:e},r){let s=r.indexOf(10)+1,t=JSON.parse(new TextDecoder().decode(r.subarray(0,s)));for(let i of new Set(t.map(([n])=>n.replace(/[^/]*$/,""))))e.mkdirTree(`/app/${i}`);for(let[i,n]of t)e.writeFile(`/app/${i}`,r.subarray(s,s+=n),{canOwn:!0})}async function f(e,r){let s=a(e,"packages.bin").then(o=>o.arrayBuffer()),[{loadPyodide:t},i,n,l,g]=await Promise.all([e.module("pyodide.js"),e.module("pyodide.asm.js"),a(e,"pyodide-lock.json").then(o=>o.json()),a(e,"interpreter.bin","application/wasm"),a(e,"library.bin")]),u={"pyodide.asm.wasm":l,"python_stdlib.zip":g};self.fetch=async o=>u[String(o).slice(p.length)]??Response.error();let d=await t({indexURL:p,createPyodideModule:i.default,lockFileContents:n,env:{DSIM_STORE:"off",PYTHONHASHSEED:"0"},...r});return y(d,new Uint8Array(await s)),Object.assign(self,{pyodide:d}),d.runPython(b)}function c(e,r,s){let t=(...[n,l])=>e.postMessage([n,l.trimEnd()]),i=f(r,s?{stdout(){}}:{}).then(n=>n(t,s));e.onmessage=async({data:n})=>(await i)(...n),addEventListener("unhandledrejection",({reason:n})=>t(-1,String(n).trim().split(`
`).at(-1)??""))}self.onmessage=({data:e,ports:[r]})=>{c(r,{read:async t=>new Response(e[t]),module:t=>import(URL.createObjectURL(new Blob([e[t]],{type:"text/javascript"})))},!0)};
