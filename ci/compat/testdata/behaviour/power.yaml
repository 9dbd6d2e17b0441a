steps: [{at: 300ms, duration: 100ms, fault: power-failure, target: n1, params: {lost: all}}]
