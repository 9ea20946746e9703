/** Only the bundle imports this file: see scripts/command-script.ts. */
import { type BuiltScript, type StartedScript, startScript } from '../core/command-script.ts';

let started: StartedScript | undefined;

/** @param path relative to `src/` @returns the exports of that module */
export function moduleOfScript(script: BuiltScript, path: string): unknown {
  if (started === undefined) {
    started = startScript(script, /^[a-z]{1,20}$/.exec(process.argv[2] ?? '')?.[0] ?? 'other');
    process.once('exit', started.saveCache);
  }
  return started.loaders[path]?.();
}
