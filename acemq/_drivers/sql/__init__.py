"""Code that the SQL transport and the SQL stores share."""
