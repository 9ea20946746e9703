import type { CompiledPlay } from '../ansible/playbook/compile-play.ts';
import { listingOf } from '../ansible/playbook/listing.ts';
import { indent, oneLine } from '../core/wording.ts';
import { loadCluster } from '../k3s/load/load-cluster.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import { prepareUp } from '../k3s/up/up.ts';
import type { Invocation } from './command.ts';
import { type ExitCode, exit } from './exit-codes.ts';
import { onlyOne } from './one-or-all.ts';
import { noticeContext, runOptions } from './options.ts';

export function wantsListing({ flags }: Invocation): boolean {
  return (['listHosts', 'listSteps', 'listTags'] as const).some((key) => flags.has(key));
}

/** Lists the hosts, steps or tags of the playbook behind `up`. */
export function listSteps(invocation: Invocation, command: 'plan' | 'up'): Promise<ExitCode> {
  const one = async (inventory: InventoryOptions): Promise<ExitCode> => {
    const context = noticeContext(invocation);
    const { plays } = await prepareUp(
      await loadCluster(inventory, context),
      command,
      runOptions(invocation),
      context,
    );
    return printListing(invocation, plays);
  };
  return onlyOne(invocation, one);
}

/** `--list-hosts`, `--list-steps` and `--list-tags` */
export function printListing(
  { flags, settings, console }: Invocation,
  plays: readonly CompiledPlay[],
): ExitCode {
  const wants = { hosts: flags.has('listHosts'), steps: flags.has('listSteps'), tags: flags.has('listTags') };
  const listing = listingOf(plays);
  if (settings.output === 'json') {
    console.json(listing);
    return exit.ok;
  }
  const { bold, dim } = console.outPalette;
  const text = listing.map((play) =>
    [
      `${bold(oneLine(play.play))} ${dim(`(${oneLine(play.pattern)})`)}`,
      ...(wants.hosts ? play.hosts.map((host) => indent(oneLine(host), '  ')) : []),
      ...(wants.steps
        ? play.steps.map(({ name, tags }) =>
            indent(
              `${oneLine(name)}${tags.length === 0 ? '' : dim(`  [${tags.map(oneLine).join(', ')}]`)}`,
              '  ',
            ),
          )
        : []),
      ...(wants.tags ? [indent(play.allTags.map(oneLine).join(', ') || 'no tags', '  ')] : []),
    ].join('\n'),
  );
  console.result(text.join('\n\n'));
  return exit.ok;
}
