steps: [{at: 300ms, duration: 100ms, fault: kill, target: n1}]
