/** The styles that the clusters page adds to `htmlStyle`. Narrow windows show each cluster as a card. */
export const clustersPageStyle = `
main { max-width: 1360px; padding-top: 1.75rem; }
header p { margin-bottom: 1rem; }
[hidden] { display: none !important; }
button, input, select { font: inherit; color: inherit; }
:focus-visible { outline: 2px solid var(--skipped); outline-offset: 1px; }
.tiles button { background: var(--card); border: 1px solid var(--line); border-radius: .6rem; padding: .5rem .9rem; min-width: 7rem; text-align: left; color: var(--soft); cursor: pointer; }
.tiles li { background: none; border: 0; padding: 0; min-width: 0; }
.tiles button[aria-pressed=true] { border-color: currentColor; box-shadow: inset 0 0 0 1px currentColor; color: var(--ink); }
.tiles .ok b { color: var(--good); } .tiles .drifted b, .tiles .postponed b { color: var(--changed); }
.tiles .failed b { color: var(--failed); } .tiles .working b { color: var(--skipped); } .tiles .none b { color: var(--unchanged); }
.tools { display: flex; flex-wrap: wrap; gap: .6rem .75rem; align-items: end; margin: 1rem 0 .5rem; }
.tools label { display: grid; color: var(--soft); font-size: .8rem; min-width: 0; } .tools label span { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; max-width: 13rem; } .tools > label { flex: 1 1 16rem; }
.tools input, .tools select { background: var(--card); border: 1px solid var(--line); border-radius: .4rem; padding: .4rem .55rem; height: 2.4rem; font-size: .95rem; color: var(--ink); width: 100%; }
.tools select { max-width: 13rem; } .tools select.chosen { border-color: var(--ink); }
#more { background: none; border: 0; padding: 0; margin: 0; } #more summary { display: none; }
#choosers { display: flex; flex-wrap: wrap; gap: .6rem .75rem; }
.line { display: flex; gap: 1rem; align-items: center; min-height: 2rem; color: var(--soft); } .line p { margin: 0; }
#clear { background: none; border: 0; padding: .3rem 0; text-decoration: underline; cursor: pointer; }
#choosers .by { display: none; }
#head, .row { display: grid; grid-template-columns: var(--columns); gap: .9rem; align-items: center; padding: 0 .8rem; }
#heads { position: sticky; top: 0; z-index: 2; }
#head { height: 2.4rem; background: var(--page); border-bottom: 1px solid var(--line); color: var(--soft); font-size: .85rem; }
#head button { background: none; border: 0; padding: .3rem 0; cursor: pointer; color: inherit; white-space: nowrap; }
[aria-sort=ascending] button::after { content: " ↑"; } [aria-sort=descending] button::after { content: " ↓"; }
#rows { position: relative; overflow-anchor: none; }
.row, .details { position: absolute; left: 0; right: 0; }
.row { height: 2.5rem; border-bottom: 1px solid var(--line); cursor: pointer; background: var(--page); }
.row:hover, .row.open { background: var(--card); }
.row > span { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.row .name { padding: 2px; margin: -2px; } .row button { background: none; border: 0; padding: .3rem 0; font-weight: 600; cursor: pointer; max-width: 100%; overflow: hidden; text-overflow: ellipsis; text-align: left; white-space: nowrap; }
.row button.long { display: flex; } .long span { white-space: pre; } .long span:first-child { overflow: hidden; text-overflow: ellipsis; }
.row .labels, .row .reason, .row .none { color: var(--soft); } .row .short { color: var(--failed); font-weight: 600; }
.row .state::before { content: ""; display: inline-block; width: .6rem; height: .6rem; border-radius: 50%; margin-right: .45rem; background: var(--unchanged); }
.row.ok .state::before { background: var(--good); } .row.drifted .state::before, .row.postponed .state::before { background: var(--changed); }
.row.failed .state::before { background: var(--failed); border-radius: 0; } .row.working .state::before { background: var(--skipped); }
.details { background: var(--card); border-bottom: 1px solid var(--line); padding: .4rem .8rem 1rem; }
.sides { display: flex; flex-wrap: wrap; gap: 0 4rem; }
.details dl { display: grid; grid-template-columns: max-content 1fr; gap: .2rem 1rem; margin: .6rem 0 0; align-content: start; } .details dt { color: var(--soft); } .details dd { margin: 0; overflow-wrap: anywhere; }
.details code { color: var(--ink); user-select: all; }
.fault { border-left: 4px solid var(--changed); padding: .1rem .8rem; margin: .4rem 0; } .fault.failed { border-color: var(--failed); }
.fault p { margin: .15rem 0; white-space: pre-wrap; overflow-wrap: anywhere; } .fault .where { color: var(--soft); font: 13px/1.45 ui-monospace, monospace; }
.fault .fix::before { content: "fix: "; color: var(--good); font-weight: 600; }
@media (max-width: 900px) {
  main { padding: 1.25rem .75rem 3rem; }
  .tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(5rem, 1fr)); gap: .4rem; }
  .tiles button { width: 100%; min-width: 0; padding: .35rem .5rem; font-size: .85rem; } .tiles b { font-size: 1.2rem; }
  #more { width: 100%; } #more summary { display: list-item; color: var(--soft); padding: .3rem 0; }
   #choosers label { flex: 1 1 40%; } .tools select { max-width: none; }
  #choosers .by { display: grid; } #heads { display: none; }
  .row { height: 5.5rem; padding: .5rem .25rem; gap: 0 .75rem; grid-template-columns: minmax(0, max-content) max-content minmax(0, 1fr) max-content; grid-template-areas: "name name name state" "k3s ready change change" "told told told told"; }
  .row .name { grid-area: name; } .row .state { grid-area: state; } .row .k3s { grid-area: k3s; } .row .ready { grid-area: ready; } .row .drift { grid-area: change; }
  .row .labels, .row .reason { grid-area: told; font-size: .9rem; } .row .reason:not(:empty) { background: inherit; z-index: 1; }
  .row .ready::after { content: " ready"; } .row .drift::before { content: "to change: "; color: var(--soft); }
  .details { padding: .25rem .25rem 1rem; } .sides { display: flex; flex-wrap: wrap; gap: 0 4rem; }
.details dl { grid-template-columns: 1fr; gap: 0; } .details dd { margin-bottom: .4rem; }
}
@media print { #heads { position: static; } #rows { height: auto !important; } .row, .details { position: static; break-inside: avoid; } .tools, #clear { display: none !important; } }
`;
