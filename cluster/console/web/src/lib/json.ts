/** A piece of a JSON text. */
export interface Token {
	kind: 'name' | 'string' | 'literal' | 'mark';
	text: string;
}

/**
 * Splits a JSON text for coloring, and lays it out on one line or with indents. It does not parse numbers, so they keep
 * all their digits.
 */
export function tokens(json: string, indented: boolean): Token[] {
	const pieces = json.match(/"(?:[^"\\]|\\.)*"|\{\}|\[\]|[{}[\],:]|[^\s{}[\],:"]+|"/g) ?? [];
	let depth = 0;
	const newLine = (otherwise: string) => (indented ? `\n${'  '.repeat(Math.max(0, depth))}` : otherwise);

	return pieces.map((text, i): Token => {
		switch (text) {
			case '{':
			case '[':
				depth++;
				return { kind: 'mark', text: text + newLine('') };
			case '}':
			case ']':
				depth--;
				return { kind: 'mark', text: newLine('') + text };
			case ',':
				return { kind: 'mark', text: text + newLine(' ') };
			case ':':
				return { kind: 'mark', text: ': ' };
		}
		if (!text.startsWith('"')) return { kind: 'literal', text };
		return { kind: pieces[i + 1] === ':' ? 'name' : 'string', text };
	});
}
