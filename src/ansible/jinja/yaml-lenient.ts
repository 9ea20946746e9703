import { Lexer } from 'yaml';

/** The private members of the `yaml` package's lexer that differ from libyaml. The playbook "yaml: …" in the tests fails if they change. */
interface LexerRules {
  indentNext: number;
  parseFlowCollection(): Generator<string, unknown>;
  parseQuotedScalar(): Generator<string, unknown>;
  flowLevel: number;
  peek(length: number): string;
  pushIndicators(): Generator<string, number>;
  pushUntil(isEnd: (character: string) => boolean): Generator<string, number>;
}

/**
 * As in libyaml, and unlike in the YAML standard, lines inside of quotes and brackets may begin in any column, `[-]` has the text
 * `-`, and a colon ends the name of an alias.
 */
export function lenientLexer(): Lexer {
  const lexer = new Lexer();
  const rules = lexer as unknown as LexerRules;
  for (const name of ['parseFlowCollection', 'parseQuotedScalar'] as const) {
    const strict = rules[name].bind(lexer);
    rules[name] = function* () {
      const { indentNext } = rules;
      rules.indentNext = 0;
      const next = yield* strict();
      rules.indentNext = indentNext;
      return next;
    };
  }
  const [pushIndicators, pushUntil] = [rules.pushIndicators.bind(lexer), rules.pushUntil.bind(lexer)];
  rules.pushIndicators = function* () {
    return rules.flowLevel > 0 && /^(?:: )?-[,\]}]/.test(rules.peek(4)) ? 0 : yield* pushIndicators();
  };
  rules.pushUntil = (isEnd) => pushUntil((character) => character === ':' || isEnd(character));
  return lexer;
}
