import { watch } from './watch.js';

/** A Line is a row of the table board; see board.go. */
interface Line {
	name: string;
	rank?: number;
	hour?: string;
	score: { games: number; points: number };
}

function element(id: string): HTMLElement {
	const found = document.getElementById(id);
	if (!found) throw new Error(`the page has no element ${id}`);
	return found;
}

/** Replaces the rows of a table. Label returns the text of a line's first cell. */
function fill(id: string, lines: Line[], label: (line: Line) => string) {
	const most = Math.max(1, ...lines.map((line) => line.score.points));
	const rows = lines.map((line) => {
		const { games, points } = line.score;
		const row = document.createElement('tr');
		for (const text of [label(line), line.name, games.toLocaleString('en'), points.toLocaleString('en')]) {
			row.insertCell().textContent = text; // players choose their names, so these must never be parsed as HTML
		}
		row.style.setProperty('--share', String(points / most));
		return row;
	});
	element(id).replaceChildren(...rows);
}

watch<Line>('watch/board', {
	show(rows, commit) {
		const lines = [...rows.values()];
		const leaders = lines.filter((line) => line.rank).sort((a, b) => (a.rank ?? 0) - (b.rank ?? 0));
		const teams = lines.filter((line) => line.hour).sort((a, b) => a.name.localeCompare(b.name));
		fill('leaders', leaders, (line) => String(line.rank));
		fill('teams', teams, (line) => line.hour?.slice(11, 16) ?? '');
		element('commit').textContent = String(commit);
	},
	setStatus(status) {
		document.body.dataset.status = status;
		// A screen reader announces each write.
		if (element('status').textContent !== status) element('status').textContent = status;
	},
});
