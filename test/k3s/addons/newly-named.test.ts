import { expect, it } from 'vitest';
import { newlyNamed } from '../../../src/k3s/addons/facts/server-addons.ts';
import { keptFolder } from '../../../src/k3s/rules/paths.ts';
import { isIsolated } from '../../engine/run-here.ts';
import { onScratchHost, script, useBusybox } from '../node/scratch-host.ts';

it.runIf(isIsolated).each([':', useBusybox])(
  'finds the names that came after the last start: %s',
  (tools) => {
    const fact = newlyNamed(
      ['traefik', 'runtimes', 'coredns', 'local-storage', 'ccm'],
      '/srv',
      '/etc/systemd/system',
    );
    const kept = `${keptFolder}/a/files/etc/rancher/k3s`;
    const stdout = onScratchHost(`${tools}
mkdir -p /srv/server/manifests /etc/rancher/k3s/config.yaml.d ${kept}; cd /etc/rancher/k3s
echo 'disable: traefik # not coredns' > config.yaml.d/old.yaml; echo 'disable: runtimes' > ${kept}/config.yaml
touch -t 202601010000 config.yaml.d/old.yaml ${kept}/config.yaml
touch -t 202601020000 /srv/server/manifests/traefik.yaml
echo 'disable: [runtimes, coredns]' > config.yaml; echo '--disable=local-storage' > /etc/systemd/system/k3s.service
${script(fact.sh.text)}`);
    expect(fact.parse({ stdout, stderr: '', code: 0 })).toEqual(['coredns', 'local-storage']);
  },
);
