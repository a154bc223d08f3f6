/** Definitions of the metrics about the process itself, which `metrics.ts` includes. */

export const PROCESS_METRICS = {
  buildInfo: {
    name: "onceward.build_info",
    kind: "gauge",
    unit: "{build}",
    meaning: "Always 1. The attributes give the versions and the store type.",
    attributes: ["onceward.version", "nodejs.version", "onceward.store"],
  },
  uptime: {
    name: "onceward.uptime",
    kind: "gauge",
    unit: "s",
    meaning: "Time since this process started.",
    attributes: [],
  },
  cpuTime: {
    name: "process.cpu.time",
    kind: "counter",
    unit: "s",
    meaning: "CPU time of this process.",
    isCountedElsewhere: true,
    attributes: ["cpu.mode"],
  },
  memory: {
    name: "process.memory.usage",
    kind: "gauge",
    unit: "By",
    meaning: "Resident memory of this process.",
    attributes: [],
  },
  eventLoop: {
    name: "nodejs.eventloop.utilization",
    kind: "gauge",
    unit: "1",
    meaning: "Fraction of time the event loop was busy since the last reading. Near 1, the process is saturated.",
    attributes: [],
  },
} as const;
