import { agentsWithServerToken } from '../node/agent-token.ts';
import { agentsHaveServerToken } from '../node/error-codes.ts';
import { tokenFile } from '../node/facts/token-file.ts';
import { perNode } from './check-query.ts';
import { configQueries } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { memberData } from './etcd-findings.ts';
import { warning } from './finding.ts';

export const serverTokenCheck = defineCheck({
  name: 'server-token',
  seen: 'Agents have the server token. This is one warning for all of them, which `fleet up` does not repeat.',
  why: 'Whoever gets the disk of such an agent can fetch the CA keys, and so becomes an administrator of the cluster.',
  fix: 'Run `fleet rotate token`, which gives each agent a bootstrap token of its own. Or set `agent_bootstrap_token: false`.',
  onRunningNode: 'warning',
  queries: { ...configQueries, fileToken: perNode((node) => tokenFile(node)), memberData },
  judgeAll(checked) {
    const hosts = agentsWithServerToken(
      checked.map(({ node, installed, installation, fileToken, config, memberData }) => ({
        node,
        version: installed,
        there: installation,
        inFile: fileToken,
        config: config?.text,
        data: memberData,
      })),
    );
    const { message, fix = '' } = agentsHaveServerToken({ hosts });
    return hosts.slice(0, 1).map((first) => warning(first, message, fix));
  },
});
