/** The style of the page. It has no other: its policy allows only this text. */
export const STYLE = `
:root { color-scheme: light dark; --ink: #1c2330; --soft: #5b6577; --line: #dfe3ea; --page: #ffffff; --panel: #f5f7fa;
  --twice: #c7362f; --harmless: #9fb2cc; }
@media screen and (prefers-color-scheme: dark) {
  :root { --ink: #e8ebf1; --soft: #a0aabb; --line: #343c4b; --page: #151921; --panel: #1e2430;
    --twice: #f0685f; --harmless: #5f7698; }
}
* { box-sizing: border-box; }
body { margin: 0 auto; max-width: 56rem; padding: 2.5rem 1.25rem 3rem; background: var(--page); color: var(--ink);
  font: 1rem/1.55 system-ui, -apple-system, "Segoe UI", Roboto, "Helvetica Neue", Arial, sans-serif; }
h1 { font-size: clamp(1.6rem, 5vw, 2.4rem); line-height: 1.15; margin: 0.4rem 0 0.9rem; letter-spacing: -0.015em; }
h1 .count { color: var(--twice); }
h2 { font-size: 1.2rem; margin: 2.75rem 0 0.25rem; }
p { margin: 0 0 0.9rem; max-width: 44rem; }
.period, .soft, caption, dt { color: var(--soft); }
.period { margin: 0; }
.lead { font-size: 1.125rem; }
dl { display: grid; grid-template-columns: repeat(auto-fit, minmax(10rem, 1fr)); gap: 0.75rem; margin: 1.75rem 0 0; }
dl div { background: var(--panel); border-radius: 0.5rem; padding: 0.8rem 1rem; }
dt { font-size: 0.875rem; }
dd { margin: 0; font-size: 1.5rem; font-weight: 650; line-height: 1.3; }
.sum { display: block; white-space: nowrap; }
dd .sum + .sum { font-size: 1.1rem; }
.scroll { overflow-x: auto; }
dd small { font-size: 0.875rem; font-weight: 400; color: var(--soft); }
.legend { font-size: 0.875rem; color: var(--soft); margin: 0.75rem 0 0.25rem; }
.legend svg { width: 0.75rem; height: 0.75rem; margin: 0 0.35rem 0 0; vertical-align: -0.06rem; }
.legend span { margin-right: 1.25rem; white-space: nowrap; }
svg .twice { fill: var(--twice); }
svg .harmless { fill: var(--harmless); }
.timeline { display: block; width: 100%; height: 15rem; }
.timeline text { fill: var(--soft); font-size: 0.8125rem; }
.timeline .scale { text-anchor: end; }
.timeline .label { text-anchor: middle; }
.timeline .grid { stroke: var(--line); }
table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums; }
th { text-align: left; font-weight: 400; }
.number { text-align: right; white-space: nowrap; }
.gaps th { width: 1%; white-space: nowrap; padding: 0.2rem 0.9rem 0.2rem 0; }
.gaps .number { width: 1%; padding-left: 0.75rem; }
.gaps svg { display: block; width: 100%; height: 1.1rem; }
.routes { margin-top: 0.75rem; }
.routes th, .routes td { border-bottom: 1px solid var(--line); padding: 0.5rem 0 0.5rem 1rem; vertical-align: top; }
.routes th:first-child { padding-left: 0; min-width: 8rem; overflow-wrap: break-word; }
.routes thead th { color: var(--soft); font-size: 0.875rem; vertical-align: bottom; }
.routes .harmed { color: var(--twice); font-weight: 650; }
details { margin-top: 0.5rem; }
summary { cursor: pointer; }
pre { background: var(--panel); border-radius: 0.5rem; padding: 1rem; overflow-x: auto; font-size: 0.8125rem; }
footer { margin-top: 3rem; border-top: 1px solid var(--line); padding-top: 1rem; font-size: 0.875rem; }
@media (max-width: 40rem) {
  body { padding-top: 1.5rem; }
  .wide { display: none; }
  dl { grid-template-columns: repeat(2, minmax(0, 1fr)); }
  dd .sum { white-space: normal; overflow-wrap: anywhere; }
  dl div { padding: 0.7rem 0.8rem; }
  dd { font-size: 1.15rem; }
  dd .sum + .sum { font-size: 1rem; }
  .timeline { height: 12rem; }
  .routes th, .routes td { padding-left: 0.6rem; }
  .routes th:first-child { min-width: 6rem; }
}
@media print {
  html { font-size: 9.5pt; }
  body { max-width: none; padding: 0; }
  h2 { margin-top: 1.75rem; }
  .timeline { height: 11rem; }
  dl div { border: 1px solid var(--line); }
  h2 { break-after: avoid; }
  section, dl, tr { break-inside: avoid; }
  details { display: none; }
}
`;
