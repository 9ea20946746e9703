import type { Member } from '../../clusters/member.ts';
import type { Invocation } from '../command.ts';
import { Console, type Outlet } from '../console.ts';
import type { Settings } from '../settings.ts';

/** Keeps what a command writes. */
export class Caught implements Outlet {
  text = '';

  write(text: string): void {
    this.text += text;
  }
}

/** The command line for one cluster, as if it were typed for it alone. */
export function settingsFor(
  { extraVars, ...settings }: Settings,
  { inventory, cluster, context }: Pick<Member, 'inventory' | 'cluster' | 'context'>,
): Settings {
  const named = context === undefined ? [] : [JSON.stringify({ cluster_context: context })];
  return {
    ...settings,
    all: false,
    since: undefined,
    inventory: [inventory],
    cluster,
    extraVars: [...named, ...extraVars],
  };
}

/** The same, with --yes. It answers in JSON to `out`, and never asks: passwords are those of the command over all. */
export function forOne(
  invocation: Invocation,
  member: Pick<Member, 'inventory' | 'cluster' | 'context'>,
  { out, err }: { readonly out: Outlet; readonly err: Outlet },
): Invocation {
  const settings = {
    ...settingsFor(invocation.settings, member),
    output: 'json',
    color: 'never',
    yes: true,
  } as const;
  const { env } = process;
  return {
    ...invocation,
    settings,
    console: new Console(settings, { stdout: out, stderr: err, env }, invocation.console),
  };
}
