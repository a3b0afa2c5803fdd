"use strict";(()=>{onmessage=({data})=>setTimeout(()=>postMessage(0),data);})();
