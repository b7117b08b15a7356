// Package spatial processes streams of records that have a place, in the plane or on the Earth. The page
// docs/guides/spatial.md is its manual.
//
// A [Space] says where records are expected. One call places the records of a stream in it:
//
//   - [Locate] makes [Points], and [Outline] makes [Shapes]: events that happen at one time.
//   - [Track] makes [Objects], [Cover] makes [Areas], and [Seek] makes [Searches]: things with IDs that last until a
//     later record replaces or removes them.
//
// A second call combines them into an ordinary stream:
//
//   - [Within] and [Classify] match points with the areas of their time.
//   - [Crossings] reports objects that enter and leave areas.
//   - [Nearest] keeps the nearest objects of each search.
//   - [Aggregate] aggregates points by tile and window, and [Join] pairs points and shapes in windows.
//
// This finds the zone of each order:
//
//	city := spatial.Earth(8.4, 47.3, 8.7, 47.5)
//	points := spatial.Locate(orders, "points", city, Order.Address)
//	areas := spatial.Cover(zones, "areas", city, Zone.Area)
//	priced := spatial.Within(points, "price", areas, addFee)
//
// # Guarantees
//
// Results are a function of the records and their event times. They do not depend on the order of arrival, the
// parallelism, the grid, restarts or moves; only the tiles of Aggregate follow the grid. At one event time, all changes
// of areas, objects and searches count as one, and come before points. Of several records with one ID and one event
// time only one counts: a removal, or else the record whose stored bytes sort last. Steps count such records as
// "tied".
//
// There are two exceptions, and steps count both. A record behind the watermark of its input is "late"; see [Late]. A
// change from a source that was idle ([dataflow.Idle]) may find the other input ahead of it. It is then "delayed": it
// takes effect at the watermark.
//
// # Tiles
//
// The box of a space is divided into as many tiles as the flow has key groups, or a few less. Each tile is one key
// group, so tiles move between tasks like any other keyed state. Set the number with [dataflow.Flow.WithKeyGroups];
// 1024 or 4096 suit most flows. Within a tile, a tree adapts to the shapes or objects that it has. State is not
// restored with another space or number of key groups.
//
// A shape is kept in each tile that its bounding box meets, unless it has many corners. Such a shape is kept in four
// key groups of a further step, name/large, to which the tiles send the points and objects near it.
//
// A polygon is large if it has at least 32 corners, meets at least 3 tiles, and the product of the two is at least
// 512. It takes about 80 bytes of state for each corner, or twice that if the record has a copy behind a pointer or
// in a slice.
//
// # Geometry
//
// Coordinates in the plane may be up to ±1e100. Distances on the Earth are those on a sphere, within 0.6 % of the
// ellipsoid. On the Earth, edges are straight in longitude and latitude, and a coordinate that is a little out of
// range counts as the end of the range: by less than 0.001° for the corners of boxes and polygons, and by up to
// 0.0001° for other points.
//
// A box or space whose west is greater than its east crosses the antimeridian. Circles may cross it and the poles.
// With ShorterWay, a ring that circles the Earth encloses the nearer pole, in whichever direction it runs. If a hole
// circles the Earth too, the polygon is the band between the two.
//
// Published outlines have small faults from rounding, so a ring may cross itself if the loops have less than about 2
// % of the shape's area, and a multipolygon may have parts without area.
//
// # Formats
//
// A Shape is read from GeoJSON, WKT, EWKT, and WKB or EWKB in hexadecimal; [ParseWKB] takes bytes. Lines above 1 MiB
// need file.MaxLine. Readers ignore altitudes, and the points and lines of a collection that has polygons.
//
// Sinks write GeoJSON in JSON, and WKT in CSV. A box is {"type":"Box","bbox":[172,-28,-170,-12]} or BOX(172 -28,-170
// -12). A circle is {"type":"Circle","coordinates":[-156,20],"radius":500000} or CIRCLE(-156 20,500000).
//
// # Leaving and expiring
//
// When an object leaves an area, Crossings reports its last position inside. It does not say whether the object moved
// or expired, or the area changed. At the end of the input, and on a drain, everything with an Until expires.
package spatial
