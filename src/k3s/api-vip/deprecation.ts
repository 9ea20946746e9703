import { isIPv4 } from 'node:net';
import { withSbin } from '../../ansible/facts/sbin.ts';
import { lines, quote, raw } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { vipNotDeprecated } from './error-codes.ts';
import { type PreferredVip, preferredVips } from './facts/preferred-vips.ts';
import { deprecation } from './keepalived-files.ts';

interface Observed {
  readonly preferred?: readonly PreferredVip[];
}

/** keepalived ignores a notify script that fails, for example because SELinux denies it. */
export const k3sApiVipDeprecatedStep = nodeStep<Observed>({
  name: 'k3s_api_vip_deprecated',
  nodeEffect: 'live',
  summary:
    'An IPv4 address of api_vip that this server holds is marked as deprecated, so that flannel does not use it for its tunnel. If keepalived has not set the mark, fleet sets it and warns.',
  does: 'mark the virtual IP as deprecated',
  look({ role, settings }): Queries<Observed> {
    const addresses = role === 'server' ? settings.apiVip.filter((address) => isIPv4(address)) : [];
    return addresses.length === 0 ? {} : { preferred: ask(preferredVips(addresses)) };
  },
  plan({ preferred = [] }): Plan<Observed> {
    if (preferred.length === 0) return unchanged('the host has no virtual IP without the mark');
    const addresses = preferred.map(({ address }) => address);
    const because = `keepalived has not marked ${addresses.join(' and ')} as deprecated`;
    const commands = preferred.map(({ address, device }) => raw(deprecation(address, quote(device))));
    return change(
      because,
      [
        {
          kind: 'run',
          what: `mark ${addresses.join(' and ')} as deprecated`,
          subject: dangerSubject('vip-deprecation', ...addresses),
          script: lines(withSbin, ...commands),
        },
      ],
      {
        after: { preferred: [] },
        warning: vipNotDeprecated({ addresses }),
      },
    );
  },
});
