import { hasRewrittenPasswords } from '../facts/rewritten-passwords.ts';
import { perServer } from './check-query.ts';
import { defineCheck } from './define-check.ts';
import { agentTokenNotSaved } from './error-codes.ts';
import { warning } from './finding.ts';

export const agentTokenCheck = defineCheck({
  name: 'unsaved-agent-token',
  seen: 'A server has started with an `agent-token` that was added, changed or removed, and the datastore lacks that change. A warning.',
  why: 'At its next start, k3s exits with "cred/passwd newer than datastore", unless the start guard of fleet prevents that.',
  fix: 'Run `fleet up`, which updates the start guard. Then run `fleet rotate token`, which saves the agent token in the datastore.',
  onRunningNode: 'warning',
  queries: {
    hasRewrittenPasswords: perServer(({ k3sServerLocation }) => hasRewrittenPasswords(k3sServerLocation)),
  },
  judge({ host, hasRewrittenPasswords }) {
    if (hasRewrittenPasswords !== true) return [];
    const { message, fix = '' } = agentTokenNotSaved();
    return [warning(host, message, fix)];
  },
});
